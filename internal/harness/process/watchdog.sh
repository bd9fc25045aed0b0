# Kills the processes of a group when their owner ends. $1 is the directory with the pid files. Standard input is a pipe from the owner, which writes
# "done" after it has stopped the processes itself.
trap '' INT TERM HUP
while read -r line; do
  [ "$line" = done ] && exit 0
done
for file in "$1"/*; do
  [ -f "$file" ] || continue
  read -r pid < "$file" || [ -n "$pid" ] || continue
  case $pid in '' | 1 | *[!0-9]*) continue ;; esac
  kill -KILL "-$pid" 2>/dev/null
  rm -f "$file"
done
