// Command collector receives OTLP over HTTP on a loopback port, and decodes it with the OpenTelemetry Collector's own
// decoder. It prints its URL, and then one line of JSON for each span. It ends when its input is closed.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"

	"go.opentelemetry.io/collector/pdata/ptrace"
)

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http://%s\n", listener.Addr())
	http.HandleFunc("POST /v1/traces", receive)
	go func() { log.Fatal(http.Serve(listener, nil)) }()
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func receive(response http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return
	}
	traces, err := new(ptrace.ProtoUnmarshaler).UnmarshalTraces(body)
	if err != nil {
		log.Print(err)
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	for _, resource := range traces.ResourceSpans().All() {
		for _, scope := range resource.ScopeSpans().All() {
			for _, span := range scope.Spans().All() {
				printSpan(span, resource.Resource().Attributes().AsRaw())
			}
		}
	}
	response.Header().Set("Content-Type", "application/x-protobuf")
}

func printSpan(span ptrace.Span, resource map[string]any) {
	links := []map[string]string{}
	for _, link := range span.Links().All() {
		links = append(links, map[string]string{"traceId": link.TraceID().String(), "spanId": link.SpanID().String()})
	}
	err := json.NewEncoder(os.Stdout).Encode(map[string]any{
		"name":         span.Name(),
		"kind":         span.Kind().String(),
		"status":       span.Status().Code().String(),
		"statusText":   span.Status().Message(),
		"eventCount":   span.Events().Len(),
		"traceId":      span.TraceID().String(),
		"spanId":       span.SpanID().String(),
		"parentSpanId": span.ParentSpanID().String(),
		"traceState":   span.TraceState().AsRaw(),
		"startMs":      float64(span.StartTimestamp()) / 1e6,
		"endMs":        float64(span.EndTimestamp()) / 1e6,
		"attributes":   span.Attributes().AsRaw(),
		"resource":     resource,
		"links":        links,
	})
	if err != nil {
		log.Fatal(err)
	}
}
