package playground

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
)

// Play starts a playground, plays stories until one fails, and stops the playground.
func Play(ctx context.Context, console *Console, stories []Story, provider string) error {
	kueue := slices.ContainsFunc(stories, func(s Story) bool { return s.Kueue })
	return with(ctx, Options{Console: console, Provider: provider, Kueue: kueue}, func(p *Playground) error {
		for _, story := range stories {
			if err := story.play(ctx, p); err != nil {
				return fmt.Errorf("story %s: %w", story.Name, err)
			}
		}
		return nil
	})
}

// Up keeps a playground running until ctx ends. Without o.Dir, it uses a temporary directory.
func Up(ctx context.Context, o Options) error {
	example := `bin/control-plane/kubectl create deployment web --image=any --replicas=50
  bin/control-plane/kubectl set resources deployment web --requests=cpu=2`
	if o.KubeScheduler || o.OwnPodsOnly {
		example = "bin/control-plane/kubectl apply -f manifests/examples/pod.yaml   # a pod gets a node if it names drover-scheduler, or has passed the Kueue check"
	}
	o.interactive = true
	return with(ctx, o, func(p *Playground) error {
		o.Console.Line(`
export KUBECONFIG=%s
export PLAYGROUND=%s

Try:
  `+example+`
  bin/control-plane/kubectl get capacityrequests,availablecapacity,upcomingnodes,nodes -A

Ctrl-C ends it. Configuration and logs: %s`, p.Kubeconfig, p.Dir, p.Dir)
		<-ctx.Done()
		return nil
	})
}

// with starts a playground, calls do, and stops the playground. It deletes a temporary directory, except after a failure.
func with(ctx context.Context, o Options, do func(*Playground) error) (err error) {
	temporary := o.Dir == ""
	if temporary {
		if o.Dir, err = os.MkdirTemp("", "drover-playground-"); err != nil {
			return err
		}
	}
	p, err := Start(ctx, o)
	if err == nil {
		err = do(p)
		o.Console.Status("stopping ...")
		err = errors.Join(err, p.Stop())
		o.Console.clear()
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w\nlogs: %s", err, o.Dir)
	}
	if temporary {
		err = errors.Join(err, os.RemoveAll(o.Dir))
	}
	return err
}
