package kubectl

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// pagedWorkloads serves Workloads in pages, and nothing else. The later ones have the higher priorities.
type pagedWorkloads struct {
	client.Reader
	count int
}

func (p pagedWorkloads) List(_ context.Context, list client.ObjectList, opts ...client.ListOption) error {
	var options client.ListOptions
	options.ApplyOptions(opts)
	page, isWorkloads := list.(*kueue.WorkloadList)
	if !isWorkloads || options.Namespace != "ml" || options.Limit == 0 {
		return fmt.Errorf("%T with the options %+v is refused", list, options)
	}
	first, _ := strconv.Atoi(options.Continue)
	end := min(first+int(options.Limit), p.count)
	for i := first; i < end; i++ {
		page.Items = append(page.Items, kueue.Workload{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ml", Name: fmt.Sprint("w-", i), CreationTimestamp: metav1.NewTime(now)},
			Spec:       kueue.WorkloadSpec{QueueName: "team", Priority: new(int32(i))},
		})
	}
	if end < p.count {
		page.Continue = strconv.Itoa(end)
	}
	return nil
}

func TestQueueSortsAllPagesAndNeedsOnlyTheWorkloadsOfItsNamespace(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	const count = 1234
	c := &testCluster{Reader: pagedWorkloads{count: count}}
	rows := strings.Split(strings.TrimSpace(c.run("queue", "-n", "ml")), "\n")[1:]
	if len(rows) != count {
		t.Fatalf("got %d rows, want %d", len(rows), count)
	}
	for i, row := range rows {
		if want := fmt.Sprintf("workload/w-%d ", count-1-i); !strings.HasPrefix(row, want) {
			t.Fatalf("row %d is %q, want %s", i, row, want)
		}
	}
}
