package streambus

import (
	"sync"
	"time"
)

// A lockProof knows since when the locks of the latest take have held without a gap. It uses the wall clock, which
// also counts the time while the machine is suspended.
type lockProof struct {
	mu     sync.Mutex
	sentAt time.Time // of the take, or of a later renewal
}

func wallClock() time.Time { return time.Now().Round(0) }

func (p *lockProof) beginTake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sentAt = wallClock()
}

// renewed ignores a renewal that may have come after the locks had run out.
func (p *lockProof) renewed(sentAt time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.sentAt) < lockTime && sentAt.After(p.sentAt) {
		p.sentAt = sentAt
	}
}

// isFresh reports whether the locks last long enough for the next renewal to arrive.
func (p *lockProof) isFresh() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.sentAt).Abs() < lockTime/2
}
