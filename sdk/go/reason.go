package streambus

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
)

const maxCauses = 20

// reasonOf describes an error or a panic's value for the broker, with the causes that its own text leaves out.
func reasonOf(failure any) string {
	var parts []string
	for rest, seen := []any{failure}, 0; len(rest) > 0 && seen < maxCauses; seen++ {
		if text := textOf(rest[0]); !strings.Contains(strings.Join(parts, ": "), text) {
			parts = append(parts, text)
		}
		rest = append(causesOf(rest[0]), rest[1:]...)
	}
	return strings.ToValidUTF8(fmt.Sprintf("%.1000s", strings.Join(parts, ": ")), "?")
}

// textOf falls back on the type's name. The package fmt survives a method that panics.
func textOf(failure any) string {
	switch marked := failure.(type) {
	case permanentError:
		return textOf(marked.error)
	case laterError:
		return textOf(marked.error)
	case loopFailure:
		return textOf(marked.error)
	}
	if value := reflect.ValueOf(failure); value.Kind() == reflect.Pointer && value.IsNil() {
		return fmt.Sprintf("a nil %T", failure)
	}
	if text := strings.TrimSpace(fmt.Sprint(failure)); text != "" {
		return text
	}
	return fmt.Sprintf("%T", failure)
}

func causesOf(failure any) (causes []any) {
	defer func() { _ = recover() }() // Unwrap panics if its receiver is nil
	switch failure := failure.(type) {
	case interface{ Unwrap() error }:
		if cause := failure.Unwrap(); cause != nil {
			return []any{cause}
		}
	case interface{ Unwrap() []error }:
		for _, cause := range failure.Unwrap() {
			causes = append(causes, cause)
		}
	}
	return causes
}

// markOf is [errors.AsType] for a handler's error, whose methods may panic.
func markOf[Mark error](err error) (mark Mark, ok bool) {
	defer func() { _ = recover() }()
	return errors.AsType[Mark](err)
}
