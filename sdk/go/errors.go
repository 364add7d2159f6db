package streambus

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// An Error is a failure that the broker or the client reports. [errors.Is] matches it by Name.
type Error struct {
	Code    codes.Code // the gRPC status
	Name    string     // such as "MESSAGE_TOO_LARGE"; docs/reference/errors.md lists all
	Message string     // the whole text: name, cause and remedy
	Remedy  string     // what to do

	cause     error
	transient bool // another attempt may succeed
	safe      bool // the call is known to have had no effect
}

// Targets for [errors.Is]. For other names, use &Error{Name: name}.
var (
	ErrUsage          error = &Error{Name: "USAGE"}
	ErrNetwork        error = &Error{Name: "NETWORK_EXCEPTION"}
	ErrTimedOut       error = &Error{Name: "REQUEST_TIMED_OUT"}
	ErrTokenRequired  error = &Error{Name: "AUTHENTICATION_REQUIRED"}
	ErrTokenRefused   error = &Error{Name: "SASL_AUTHENTICATION_FAILED"}
	ErrTopicNotFound  error = &Error{Name: "UNKNOWN_TOPIC_OR_PARTITION"}
	ErrTopicExists    error = &Error{Name: "TOPIC_ALREADY_EXISTS"}
	ErrGroupNotFound  error = &Error{Name: "GROUP_ID_NOT_FOUND"}
	ErrTooLarge       error = &Error{Name: "MESSAGE_TOO_LARGE"}
	ErrKeyNotFound    error = &Error{Name: "KEY_NOT_FOUND"}
	ErrKeyChanged     error = &Error{Name: "KEY_CHANGED"}
	ErrStreamNotFound error = &Error{Name: "STREAM_NOT_FOUND"}
	ErrStreamClosed   error = &Error{Name: "STREAM_CLOSED"}
	ErrFenced         error = &Error{Name: "PRODUCER_FENCED"}
	ErrOutcomeUnknown error = &Error{Name: "TRANSACTION_OUTCOME_UNKNOWN"}
)

var (
	// ErrClosed is returned by a client after [Client.Close].
	ErrClosed = errors.New("streambus: the client is closed; call Connect again")
	// ErrNotStored accompanies [ErrTimedOut] if the record never left the client, so it is safe to send it again.
	ErrNotStored = errors.New("the record was not stored")
	// ErrTxDone is returned by a [Tx] after its function has returned.
	ErrTxDone = errors.New("streambus: the transaction has ended; send only while its function runs")
)

func (e *Error) Error() string { return "streambus: " + cmp.Or(e.Message, e.Name) }

// Unwrap returns the underlying error, if there is one.
func (e *Error) Unwrap() error { return e.cause }

// Is reports whether target is an Error with the same name.
func (e *Error) Is(target error) bool {
	other, ok := target.(*Error)
	return ok && other.Name == e.Name
}

func newError(code codes.Code, name, remedy, format string, args ...any) *Error {
	what := fmt.Errorf(format, args...)
	return &Error{
		Code: code, Name: name, Remedy: remedy,
		Message: fmt.Sprintf("%s: %s. %s", name, strings.TrimSuffix(what.Error(), "."), remedy),
		cause:   errors.Unwrap(what), transient: code == codes.Unavailable,
	}
}

func usageError(remedy, format string, args ...any) *Error {
	return newError(codes.InvalidArgument, "USAGE", remedy, format, args...)
}

func networkError(what string) *Error {
	return newError(codes.Unavailable, "NETWORK_EXCEPTION", "Check that the broker is reachable.", "%s", what)
}

func timeoutError(limit time.Duration) *Error {
	return newError(codes.DeadlineExceeded, "REQUEST_TIMED_OUT",
		"Check the broker; the request may have taken effect.", "no broker answered within %v", limit)
}

func problemError(code codes.Code, problem *pb.Problem) *Error {
	return newError(code, problem.GetName(), problem.GetRemedy(), "%s", problem.GetMessage())
}

// callError translates the failure of a gRPC call.
func callError(err error, trailer metadata.MD) *Error {
	value := func(key string) string { return strings.Join(trailer.Get(key), "") }
	code, message := status.Code(err), status.Convert(err).Message()
	if name := value("streambus-error"); name != "" {
		remedy, _ := url.PathUnescape(value("streambus-remedy")) // the message has it too
		return &Error{
			Code: code, Name: name, Message: message, Remedy: remedy,
			transient: code == codes.Unavailable, safe: value("streambus-retry") == "safe",
		}
	}
	if strings.Contains(message, "error while marshaling") {
		return usageError("Use valid UTF-8 in names.", "%s", message)
	}
	failure := networkError(message)
	failure.Code = code
	// gRPC reports a reset or truncated stream with any of these.
	broken := []codes.Code{codes.Unavailable, codes.Internal, codes.Canceled, codes.Unknown, codes.DeadlineExceeded}
	failure.transient = slices.Contains(broken, code)
	return failure
}

func errorName(err error) string {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure.Name
	}
	return ""
}

// A validator narrows numbers for the wire, and remembers the first that is out of range.
type validator struct{ err error }

func (v *validator) count(name string, value, lowest int) uint32 {
	if v.err == nil && (value < lowest || value > math.MaxInt32) {
		v.err = usageError(fmt.Sprintf("Use %d to %d.", lowest, math.MaxInt32), "%s is %d", name, value)
	}
	return uint32(value)
}

func (v *validator) duration(name string, value, unit time.Duration) uint32 {
	if v.err == nil && (value < unit || value/unit > math.MaxInt32) {
		v.err = usageError(fmt.Sprintf("Use %v to %v.", unit, math.MaxInt32*unit), "%s is %v", name, value)
	}
	return uint32(value / unit)
}

func (v *validator) offset(value int64) int64 {
	if v.err == nil && value < 0 {
		v.err = usageError("Use 0 or more.", "the offset is %d", value)
	}
	return value
}

// instant returns a time as a start.
func (v *validator) instant(t time.Time) string {
	if t = t.UTC(); v.err == nil && (t.Unix() < 0 || t.Year() > 9999) {
		v.err = usageError("Use a time in the years 1970 to 9999.", "the start is %v", t)
	}
	return t.Format("2006-01-02T15:04:05.000Z")
}

// age returns a time ago as a start.
func (v *validator) age(d time.Duration) string {
	if v.err == nil && d < 0 {
		v.err = usageError("Use 0 or more.", "the age is %v", d)
	}
	return fmt.Sprintf("-%dms", d.Milliseconds())
}
