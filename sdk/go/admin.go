package streambus

import (
	"context"
	"iter"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Admin manages topics and groups.
type Admin struct{ conn *connection }

// Admin returns a handle for administration.
func (c *Client) Admin() *Admin { return &Admin{c.conn} }

// A TopicSpec describes a new topic.
type TopicSpec struct {
	Name              string
	Partitions        int               // 0 means one
	ReplicationFactor int               // 0 means the cluster's default
	Configs           map[string]string // such as "retention.ms"
	IfNotExists       bool              // leave an existing topic as it is, instead of returning [ErrTopicExists]
}

// A TopicChange describes what [Admin.AlterTopic] changes.
type TopicChange struct {
	Partitions int               // the new total; 0 keeps it
	Configs    map[string]string // an empty value restores the default
}

// TopicInfo describes a topic.
type TopicInfo struct {
	ID         string
	Configs    map[string]string
	Partitions []PartitionInfo
}

// PartitionInfo describes a partition.
type PartitionInfo struct{ StartOffset, EndOffset, SizeBytes int64 }

// ClusterInfo describes the cluster.
type ClusterInfo struct {
	ID      string
	Brokers []string // HOST:PORT of each main port, which is not the gRPC port
}

// CreateTopic creates a topic.
func (a *Admin) CreateTopic(ctx context.Context, spec TopicSpec) error {
	var v validator
	request := &pb.CreateTopicRequest{
		Name: spec.Name, Configs: spec.Configs, IfNotExists: spec.IfNotExists,
		Partitions:        v.count("Partitions", spec.Partitions, 0),
		ReplicationFactor: v.count("ReplicationFactor", spec.ReplicationFactor, 0),
	}
	if v.err != nil {
		return v.err
	}
	_, err := invoke[pb.CreateTopicResponse](ctx, a.conn, pb.AdminService_CreateTopic_FullMethodName, request)
	return err
}

// AlterTopic changes a topic's configuration or adds partitions.
func (a *Admin) AlterTopic(ctx context.Context, name string, change TopicChange) error {
	var v validator
	partitions := v.count("Partitions", change.Partitions, 0)
	if v.err != nil {
		return v.err
	}
	_, err := invoke[pb.AlterTopicResponse](ctx, a.conn, pb.AdminService_AlterTopic_FullMethodName,
		&pb.AlterTopicRequest{Name: name, Configs: change.Configs, Partitions: partitions})
	return err
}

// DeleteTopic deletes a topic and its records.
func (a *Admin) DeleteTopic(ctx context.Context, name string) error {
	_, err := invoke[pb.DeleteTopicResponse](ctx, a.conn, pb.AdminService_DeleteTopic_FullMethodName,
		&pb.DeleteTopicRequest{Name: name})
	return err
}

// DescribeTopic returns a topic's configuration and partitions, or [ErrTopicNotFound].
func (a *Admin) DescribeTopic(ctx context.Context, name string) (TopicInfo, error) {
	response, err := invoke[pb.DescribeTopicResponse](ctx, a.conn, pb.AdminService_DescribeTopic_FullMethodName,
		&pb.DescribeTopicRequest{Name: name})
	info := TopicInfo{ID: response.GetTopicId(), Configs: response.GetConfigs()}
	for _, p := range response.GetPartitions() {
		info.Partitions = append(info.Partitions, PartitionInfo{p.StartOffset, p.EndOffset, p.SizeBytes})
	}
	return info, err
}

// ListTopics iterates over the names of the topics. An error is the last element.
func (a *Admin) ListTopics(ctx context.Context) iter.Seq2[string, error] {
	return pages(func(after string) ([]string, string, error) {
		response, err := invoke[pb.ListTopicsResponse](ctx, a.conn, pb.AdminService_ListTopics_FullMethodName,
			&pb.ListTopicsRequest{After: after})
		return response.GetNames(), response.GetNext(), err
	})
}

// DescribeCluster returns the cluster's id and brokers.
func (a *Admin) DescribeCluster(ctx context.Context) (ClusterInfo, error) {
	response, err := invoke[pb.DescribeClusterResponse](ctx, a.conn, pb.AdminService_DescribeCluster_FullMethodName,
		&pb.DescribeClusterRequest{})
	return ClusterInfo{response.GetClusterId(), response.GetBrokers()}, err
}
