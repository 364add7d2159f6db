package streambus

import (
	"context"
	"reflect"
	"runtime"
	"sync"
)

// runners are the workers and consumers of a client, which must end before it disconnects.
type runners struct {
	stopping, overdue context.Context // they end when the client begins to close, and at the time limit of that
	stop, abandon     context.CancelFunc

	mu      sync.Mutex // orders each start before or after the stop
	count   int
	running sync.WaitGroup
}

func newRunners() *runners {
	r := &runners{}
	r.stopping, r.stop = context.WithCancel(context.Background())
	r.overdue, r.abandon = context.WithCancel(context.Background())
	return r
}

// run calls a worker or consumer with a context that also ends when the client begins to close.
func (r *runners) run(ctx context.Context, runner func(context.Context) error) error {
	if !r.enter() {
		return ErrClosed
	}
	defer r.leave()
	both, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(r.stopping, stop)()
	err := runner(both)
	if err == nil && ctx.Err() == nil && r.stopping.Err() != nil {
		return ErrClosed
	}
	return err
}

func (r *runners) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping.Err() != nil {
		return false
	}
	r.count++
	r.running.Add(1)
	return true
}

func (r *runners) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count--
	r.running.Done()
}

// stopAll reports whether any are still running.
func (r *runners) stopAll() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stop()
	return r.count > 0
}

// wait returns when all have ended. If the context ends first, it abandons their handlers and returns its error.
func (r *runners) wait(ctx context.Context) error {
	keep := context.AfterFunc(ctx, r.abandon)
	r.running.Wait()
	if keep() {
		return nil
	}
	return ctx.Err()
}

// asHandler marks the stack for [inHandler], because [Client.Close] has no context that could name its caller.
//
//go:noinline
func asHandler(function func()) { function() }

// inHandler reports whether this goroutine is running a handler, a hook or the body of a group's loop.
func inHandler() bool {
	entry := reflect.ValueOf(asHandler).Pointer()
	var callers [64]uintptr
	for skip := 0; ; skip += len(callers) {
		count := runtime.Callers(skip, callers[:])
		for _, pc := range callers[:count] {
			if function := runtime.FuncForPC(pc - 1); function != nil && function.Entry() == entry {
				return true
			}
		}
		if count < len(callers) {
			return false
		}
	}
}
