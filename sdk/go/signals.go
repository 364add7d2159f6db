package streambus

import (
	"context"
)

// A semaphore admits its waiters in order of arrival.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }

// notify sends without blocking, to a channel with room for one value.
func notify[T any](channel chan<- T, value T) {
	select {
	case channel <- value:
	default:
	}
}

// await waits for the channel or the end of the context.
func await[T any](ctx context.Context, channel <-chan T) error {
	select {
	case <-channel:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
