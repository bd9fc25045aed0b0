# Kueue has renamed this variable since the version in the release's go.mod.
grep -rl 'kueue\.GroupVersion' kueue | xargs perl -pi -e 's/kueue\.GroupVersion/kueue.SchemeGroupVersion/g'
