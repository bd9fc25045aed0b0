package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/karpenter-provider-aws/pkg/fake"
	"k8s.io/apimachinery/pkg/util/wait"
)

type notice struct{ Kind, Instance string }

// event returns the notice in the format of EventBridge.
func (n notice) event() ([]byte, error) {
	type object = map[string]any
	event := object{"version": "0", "region": region, "time": time.Now()}
	switch n.Kind {
	case "interruption":
		event["source"] = "aws.ec2"
		event["detail-type"] = "EC2 Spot Instance Interruption Warning"
		event["detail"] = object{"instance-id": n.Instance, "instance-action": "terminate"}
	case "maintenance":
		event["source"] = "aws.health"
		event["detail-type"] = "AWS Health Event"
		event["detail"] = object{"service": "EC2", "eventTypeCategory": "scheduledChange", "affectedEntities": []object{{"entityValue": n.Instance}}}
	default:
		return nil, fmt.Errorf("notice for %s: kind %q: must be interruption or maintenance", n.Instance, n.Kind)
	}
	return json.Marshal(event)
}

// queue is the interruption queue. It delivers the notices of the settings, one at a time.
type queue struct {
	fake.SQSAPI
	cloud *cloud
}

func (q *queue) ReceiveMessage(ctx context.Context, _ *sqs.ReceiveMessageInput, _ ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	var body []byte
	err := wait.PollUntilContextCancel(ctx, pollPeriod, true, func(context.Context) (done bool, err error) {
		q.cloud.mu.Lock()
		defer q.cloud.mu.Unlock()
		notices := q.cloud.settings().Notices
		next := q.cloud.state.Delivered
		if next < len(notices) {
			body, err = notices[next].event()
		}
		return body != nil, err
	})
	return &sqs.ReceiveMessageOutput{Messages: []sqstypes.Message{{Body: new(string(body))}}}, err
}

func (q *queue) DeleteMessage(context.Context, *sqs.DeleteMessageInput, ...func(*sqs.Options)) (*sqs.DeleteMessageOutput, error) {
	q.cloud.mu.Lock()
	defer q.cloud.mu.Unlock()
	q.cloud.state.Delivered++
	return &sqs.DeleteMessageOutput{}, q.cloud.save()
}
