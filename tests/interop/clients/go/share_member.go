package main

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shareMember is the member of a share group for franz-go. See "Share members" in ../README.md.
func shareMember(bootstrap, group, topic string) {
	var failed sync.Map // The partitions whose acknowledgements have failed since the last poll.
	c, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(result.Partition, true)
					report("error", result.Err)
				}
			}
		}))
	check(err)
	defer c.Close()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for ctx.Err() == nil {
		failed.Clear()
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			report("error", err)
		}
		var accepted []*kgo.Record
		for _, r := range fetches.Records() {
			if r.Offset%10 == 3 && r.DeliveryCount() == 1 {
				report("released", r.Partition, r.Offset)
				r.Ack(kgo.AckRelease)
				continue
			}
			report("accepted", r.Partition, r.Offset)
			r.Ack(kgo.AckAccept)
			accepted = append(accepted, r)
		}
		check(c.FlushAcks(context.Background()))
		for _, r := range accepted {
			if _, bad := failed.Load(r.Partition); !bad {
				report("confirmed", r.Partition, r.Offset)
			}
		}
	}
}
