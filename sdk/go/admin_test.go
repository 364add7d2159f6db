package streambus

import (
	"slices"
	"testing"
)

func TestTopics(t *testing.T) {
	ctx, f := setUp(t)
	topic, admin := f.topic(1, "a", "b"), f.Admin()
	is(t, admin.CreateTopic(ctx, TopicSpec{Name: topic}), ErrTopicExists)
	is(t, admin.CreateTopic(ctx, TopicSpec{Name: topic, IfNotExists: true}), nil)
	is(t, admin.AlterTopic(ctx, topic, TopicChange{2, map[string]string{"retention.ms": "3600000"}}), nil)
	is(t, errorOf(f.Send(ctx, topic, Record{Partition: new(1)})), nil)
	info, err := admin.DescribeTopic(ctx, topic)
	is(t, err, nil)
	equal(t, info.Configs["retention.ms"], "3600000")
	equal(t, []int64{info.Partitions[0].EndOffset, info.Partitions[1].EndOffset}, []int64{2, 1})
	equal(t, slices.Contains(collect(t, admin.ListTopics(ctx)), topic), true)
	is(t, admin.DeleteTopic(ctx, topic), nil)
	equal(t, slices.Contains(collect(t, admin.ListTopics(ctx)), topic), false)
}

func TestGroups(t *testing.T) {
	ctx, f := setUp(t)
	name, admin := f.topic(1, "a", "b", "c"), f.Admin()
	f.consume(name, func(_ *Received, stop func()) error { stop(); return nil })
	offsets, err := admin.ResetOffsets(ctx, name, OffsetReset{Topic: name, To: "latest", DryRun: true})
	is(t, err, nil)
	equal(t, offsets, map[int]int64{0: 3})
	info, err := admin.DescribeGroup(ctx, name)
	is(t, err, nil)
	equal(t, info, GroupInfo{State: "Empty", Partitions: []GroupPartition{
		{Topic: name, CommittedOffset: new(int64(1)), LagRecords: 2, Lag: info.Partitions[0].Lag},
	}})
	offsets, err = admin.ResetOffsets(ctx, name, OffsetReset{Topic: name, Offsets: map[int]int64{0: 2}})
	is(t, err, nil)
	equal(t, offsets, map[int]int64{0: 2})
	equal(t, slices.Contains(collect(t, admin.ListGroups(ctx)), name), true)
	is(t, admin.DeleteGroup(ctx, name), nil)
	is(t, errorOf(admin.DescribeGroup(ctx, name)), ErrGroupNotFound)
}
