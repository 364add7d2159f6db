package streambus

import (
	"context"
	"iter"
	"time"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// GroupInfo describes a consumer group.
type GroupInfo struct {
	State      string
	MemberIDs  []string
	Partitions []GroupPartition
}

// A GroupPartition is a group's progress in one partition.
type GroupPartition struct {
	Topic           string
	Partition       int
	MemberID        string
	CommittedOffset *int64 // nil if there is none
	LagRecords      int64
	UpperBound      bool // LagRecords is only an upper bound
	Lag             time.Duration
	StopReason      string // empty unless the partition has stopped at a failed record
}

// An OffsetReset says where [Admin.ResetOffsets] moves a group. Set one of To, Offsets, Time and Ago.
type OffsetReset struct {
	Topic   string
	To      string        // "earliest", or any start that [From] accepts
	Offsets map[int]int64 // by partition
	DryRun  bool          // only return the offsets
	Time    time.Time     // as in [FromTime]
	Ago     time.Duration // as in [FromAgo]
}

// ListGroups iterates over the names of the groups. An error is the last element.
func (a *Admin) ListGroups(ctx context.Context) iter.Seq2[string, error] {
	return pages(func(after string) ([]string, string, error) {
		response, err := invoke[pb.ListGroupsResponse](ctx, a.conn, pb.AdminService_ListGroups_FullMethodName,
			&pb.ListGroupsRequest{After: after})
		return response.GetNames(), response.GetNext(), err
	})
}

// DescribeGroup returns a group's members and lag, or [ErrGroupNotFound].
func (a *Admin) DescribeGroup(ctx context.Context, name string) (GroupInfo, error) {
	response, err := invoke[pb.DescribeGroupResponse](ctx, a.conn, pb.AdminService_DescribeGroup_FullMethodName,
		&pb.DescribeGroupRequest{Name: name})
	info := GroupInfo{State: response.GetState(), MemberIDs: response.GetMemberIds()}
	for _, p := range response.GetPartitions() {
		info.Partitions = append(info.Partitions, GroupPartition{
			Topic: p.Topic, Partition: int(p.Partition), MemberID: p.MemberId, CommittedOffset: p.CommittedOffset,
			LagRecords: p.LagRecords, Lag: time.Duration(p.LagMs) * time.Millisecond, StopReason: p.StopReason,
			UpperBound: p.UpperBound,
		})
	}
	return info, err
}

// ResetOffsets moves a group that has no members, and returns its new offsets by partition.
func (a *Admin) ResetOffsets(ctx context.Context, group string, reset OffsetReset) (map[int]int64, error) {
	to, err := reset.start()
	if err != nil {
		return nil, err
	}
	response, err := invoke[pb.ResetOffsetsResponse](ctx, a.conn, pb.AdminService_ResetOffsets_FullMethodName,
		&pb.ResetOffsetsRequest{Group: group, Topic: reset.Topic, To: to, DryRun: reset.DryRun})
	if err != nil {
		return nil, err
	}
	offsets := map[int]int64{}
	for partition, offset := range response.Offsets.GetNext() {
		offsets[int(partition)] = offset
	}
	return offsets, nil
}

func (r OffsetReset) start() (*pb.Start, error) {
	var v validator
	var starts []*pb.Start
	if r.To != "" {
		starts = append(starts, startFrom(r.To))
	}
	if len(r.Offsets) > 0 {
		starts = append(starts, startAt(&v, r.Offsets))
	}
	if !r.Time.IsZero() {
		starts = append(starts, startFrom(v.instant(r.Time)))
	}
	if r.Ago != 0 {
		starts = append(starts, startFrom(v.age(r.Ago)))
	}
	if len(starts) != 1 {
		return nil, usageError("Set exactly one of them.", "%d of To, Offsets, Time and Ago are set", len(starts))
	}
	return starts[0], v.err
}

// DeleteGroup deletes a group that has no members.
func (a *Admin) DeleteGroup(ctx context.Context, name string) error {
	_, err := invoke[pb.DeleteGroupResponse](ctx, a.conn, pb.AdminService_DeleteGroup_FullMethodName,
		&pb.DeleteGroupRequest{Name: name})
	return err
}
