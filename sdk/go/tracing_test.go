package streambus

import (
	"context"
	"testing"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace/noop"
)

func TestTraceTravelsInHeaders(t *testing.T) {
	equal(t, isTracing(), false)
	ctx, f := setUp(t)
	// This provider records nothing, but passes the parent's context on.
	otel.SetTracerProvider(noop.NewTracerProvider())
	defer otel.SetTracerProvider(placeholderProvider)
	otel.SetTextMapPropagator(propagation.TraceContext{})
	const active = "00-11111111111111111111111111111111-1111111111111111-01"
	const own = "00-22222222222222222222222222222222-2222222222222222-01"
	traced := propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": active})
	topic, headers := f.topic(1), []Header{{"traceparent", []byte(own)}}
	f.SendAsync(traced, topic, Record{Headers: headers[:0]})
	f.SendAsync(traced, topic, Record{Headers: headers})

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var seen []string
	is(t, f.Consume(ctx, topic, []string{topic}, func(ctx context.Context, r *Received) error {
		if seen = append(seen, traceMetadata(ctx).Get("traceparent")...); r.Offset == 1 {
			stop()
		}
		return nil
	}), nil)
	equal(t, seen, []string{active, own})
}
