package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func report(kind string, details ...any) {
	fmt.Println(append([]any{kind, time.Now().UnixMicro()}, details...)...)
}

func listener(kind string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for topic, partitions := range topics {
			for _, partition := range partitions {
				report(kind, topic, partition)
			}
		}
	}
}

// groupMember is the group member for franz-go. See "Group members" in ../README.md.
func groupMember(bootstrap, group, protocol, subscription string, instanceID []string) {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(subscription),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsAssigned(listener("assigned")),
		kgo.OnPartitionsRevoked(listener("revoked")), kgo.OnPartitionsLost(listener("lost")),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return time.Now().Format("15:04:05.000 ") }))}
	switch protocol {
	case "consumer":
		options = append(options, kgo.ServerSideBalancer())
	case "eager":
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	}
	if strings.HasPrefix(subscription, "^") {
		options = append(options, kgo.ConsumeRegex())
	}
	for _, id := range instanceID {
		options = append(options, kgo.InstanceID(id))
	}
	c, err := kgo.NewClient(options...)
	check(err)
	defer c.CloseAllowingRebalance()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			report("error", err)
		}
		fetches.EachRecord(func(r *kgo.Record) { report("read", r.Topic, r.Partition, r.Offset) })
		if err := c.CommitRecords(context.Background(), fetches.Records()...); err != nil {
			report("error", err)
		}
		c.AllowRebalance()
	}
}
