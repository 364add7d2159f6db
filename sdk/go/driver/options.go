package main

import (
	"context"
	"fmt"
	"os"
	"time"

	streambus "streambus.example/streambus.git/sdk/go"
)

func clientOptions() (options []streambus.Option) {
	if path := os.Getenv("DRIVER_TOKEN_FILE"); path != "" {
		options = append(options, streambus.WithTokenFunc(func(context.Context) (string, error) {
			token, err := os.ReadFile(path)
			return string(token), err
		}))
	}
	if name, ok := os.LookupEnv("DRIVER_NAME"); ok {
		options = append(options, streambus.WithClientName(name))
	}
	if ms := os.Getenv("DRIVER_CONNECT_TIMEOUT_MS"); ms != "" {
		options = append(options, streambus.WithConnectTimeout(time.Duration(number(ms))*time.Millisecond))
	}
	if ms := os.Getenv("DRIVER_SEND_TIMEOUT_MS"); ms != "" {
		options = append(options, streambus.WithSendTimeout(time.Duration(number(ms))*time.Millisecond))
	}
	if os.Getenv("DRIVER_COMPRESSION") == "gzip" {
		options = append(options, streambus.WithGzip())
	}
	if os.Getenv("DRIVER_DISCOVERY") == "off" {
		options = append(options, streambus.WithoutDiscovery())
	}
	return options
}

func memberOptions() (options []streambus.ConsumeOption) {
	if from := start(); from != nil {
		options = append(options, from)
	}
	if id := os.Getenv("DRIVER_INSTANCE_ID"); id != "" {
		options = append(options, streambus.WithInstanceID(id))
	}
	if os.Getenv("DRIVER_HOOKS") == "on" {
		options = append(options, streambus.OnAssigned(hook("assigned")),
			streambus.OnRevoked(hook("revoked")), streambus.OnLost(hook("lost")))
	}
	return options
}

// start returns nil for the default.
func start() streambus.ReadOption {
	if ms := os.Getenv("DRIVER_FROM_MS"); ms != "" {
		return streambus.FromTime(time.UnixMilli(int64(number(ms))))
	}
	return nil
}

func hook(kind string) streambus.PartitionHook {
	return func(_ context.Context, p streambus.TopicPartition) error {
		fmt.Println(kind, p.Topic, p.Partition)
		return nil
	}
}
