package streambus

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	otelcodes "go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/metadata"
)

// placeholderProvider is what OpenTelemetry returns until the program sets a provider. It is nil if the init function
// of another package has done so already.
var placeholderProvider = func() trace.TracerProvider {
	if provider := otel.GetTracerProvider(); fmt.Sprintf("%T", provider) == "*global.tracerProvider" {
		return provider
	}
	return nil
}()

func isTracing() bool { return otel.GetTracerProvider() != placeholderProvider }

func startSpan(ctx context.Context, operation, topic string, kind trace.SpanKind) (context.Context, trace.Span) {
	tracer := otel.Tracer("streambus", trace.WithInstrumentationVersion(Version))
	return tracer.Start(ctx, operation+" "+topic, trace.WithSpanKind(kind), trace.WithAttributes(
		attribute.String("messaging.system", "streambus"),
		attribute.String("messaging.operation.name", operation),
		attribute.String("messaging.operation.type", operation),
		attribute.String("messaging.destination.name", topic)))
}

// startSend returns a span, or nil without tracing, and the headers to send.
func startSend(ctx context.Context, topic string, headers []Header) (trace.Span, []Header) {
	if !isTracing() {
		return nil, headers
	}
	ctx, span := startSpan(ctx, "send", topic, trace.SpanKindProducer)
	if _, ok := findHeader(headers, "traceparent"); ok {
		return span, headers
	}
	carrier := headerCarrier(slices.Clip(headers)) // appending must not touch the program's array
	otel.GetTextMapPropagator().Inject(ctx, &carrier)
	return span, carrier
}

func endSend(span trace.Span, place Place, err error) {
	if err == nil {
		setPlace(span, place)
	}
	endSpan(span, err)
}

func startProcess(ctx context.Context, group string, record *Received) (context.Context, trace.Span) {
	ctx = otel.GetTextMapPropagator().Extract(ctx, (*headerCarrier)(&record.Headers))
	ctx, span := startSpan(ctx, "process", record.Topic, trace.SpanKindConsumer)
	span.SetAttributes(attribute.String("messaging.consumer.group.name", group))
	setPlace(span, record.Place)
	return ctx, span
}

// startProcessBatch links the span to the records' traces, because it can't have them all as its parent.
func startProcessBatch(ctx context.Context, group string, records []*Received) (context.Context, trace.Span) {
	ctx, span := startSpan(ctx, "process", records[0].Topic, trace.SpanKindConsumer)
	if span.IsRecording() {
		span.SetAttributes(
			attribute.String("messaging.consumer.group.name", group),
			attribute.String("messaging.destination.partition.id", strconv.Itoa(records[0].Partition)),
			attribute.Int("messaging.batch.message_count", len(records)))
		for _, record := range records {
			sent := otel.GetTextMapPropagator().Extract(context.Background(), (*headerCarrier)(&record.Headers))
			span.AddLink(trace.LinkFromContext(sent))
		}
	}
	return ctx, span
}

func setPlace(span trace.Span, place Place) {
	if span.IsRecording() {
		span.SetAttributes(
			attribute.String("messaging.destination.partition.id", strconv.Itoa(place.Partition)),
			attribute.Int64("messaging.streambus.offset", place.Offset))
	}
}

func endSpan(span trace.Span, err error) {
	if err != nil {
		// The error's text stays out of the span, because it may quote the record.
		span.SetAttributes(attribute.String("error.type", cmp.Or(errorName(err), fmt.Sprintf("%T", err))))
		span.SetStatus(otelcodes.Error, "")
	}
	span.End()
}

// traceMetadata returns the active trace as the metadata of a call.
func traceMetadata(ctx context.Context) metadata.MD {
	carrier := propagation.MapCarrier{}
	otel.GetTextMapPropagator().Inject(ctx, carrier)
	return metadata.New(carrier)
}

// A headerCarrier lets a propagator read and write the headers of a record.
type headerCarrier []Header

func (c *headerCarrier) Get(key string) string {
	value, _ := findHeader(*c, key)
	return string(value)
}

func (c *headerCarrier) Set(key, value string) { *c = append(*c, Header{key, []byte(value)}) }

func (c *headerCarrier) Keys() []string {
	var keys []string
	for _, header := range *c {
		keys = append(keys, header.Key)
	}
	return keys
}
