package streambus

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"unicode/utf16"

	"google.golang.org/grpc/codes"
)

const byteOrderMark = "\ufeff"

// A tokenSource holds the current token, and replaces it when the broker refuses it.
type tokenSource struct {
	fetch     func(context.Context) (string, error)
	exposedAt string // an address that must not get a token
	fetching  semaphore
	current   atomic.Pointer[string]
}

// replace fetches a token, unless another call has already replaced the refused one.
func (s *tokenSource) replace(ctx context.Context, refused *string) error {
	if err := s.fetching.acquire(ctx); err != nil {
		return err
	}
	defer s.fetching.release()
	if s.current.Load() != refused {
		return nil
	}
	token, err := s.fetch(ctx)
	if err != nil {
		return fmt.Errorf("streambus: the token function failed: %w", err)
	}
	token = strings.TrimSpace(decodeText([]byte(token)))
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return usageError("Pass only the token itself.", "the token contains spaces or characters beyond ASCII")
	}
	if token != "" && s.exposedAt != "" {
		return usageError("Use https://, or allow it with WithInsecureToken.",
			"the token would travel to %s without TLS", s.exposedAt)
	}
	s.current.Store(&token)
	return nil
}

// loadTLS returns nil if no option or variable asks for TLS.
func (c *config) loadTLS() (*tls.Config, error) {
	if c.caFile+c.certFile+c.keyFile == "" {
		return c.tls, nil
	}
	settings := cmp.Or(c.tls, &tls.Config{})
	if c.caFile != "" && settings.RootCAs == nil {
		authorities, err := readPEM(c.caFile)
		if err != nil {
			return nil, certificateError("%w", err)
		}
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(authorities) {
			return nil, certificateError("%s contains no certificate", c.caFile)
		}
	}
	if c.certFile+c.keyFile == "" || len(settings.Certificates) > 0 {
		return settings, nil
	}
	if c.certFile == "" || c.keyFile == "" {
		return nil, usageError("Set both.", "the client certificate is %q and its key is %q", c.certFile, c.keyFile)
	}
	cert, certErr := readPEM(c.certFile)
	key, keyErr := readPEM(c.keyFile)
	pair, pairErr := tls.X509KeyPair(cert, key)
	if err := cmp.Or(certErr, keyErr, pairErr); err != nil {
		return nil, certificateError("the certificate %s or its key %s is unusable: %w", c.certFile, c.keyFile, err)
	}
	settings.Certificates = []tls.Certificate{pair}
	return settings, nil
}

func certificateError(format string, args ...any) error {
	return newError(codes.InvalidArgument, "INVALID_CERTIFICATE", "Name an unencrypted PEM file.", format, args...)
}

// readPEM accepts the encodings, line ends and indentation that editors and shells leave behind.
func readPEM(path string) ([]byte, error) {
	if strings.Contains(path, "-----BEGIN") {
		// The error of ReadFile would print a private key.
		return nil, errors.New("PEM text was given in place of a path")
	}
	content, err := os.ReadFile(path)
	var clean []byte
	for line := range strings.FieldsFuncSeq(decodeText(content), func(r rune) bool { return r == '\r' || r == '\n' }) {
		clean = fmt.Appendln(clean, strings.TrimSpace(line))
	}
	return clean, err
}

// decodeText reads UTF-8 or UTF-16, and drops byte order marks.
func decodeText(content []byte) string {
	text := string(content)
	orders := map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian}
	for mark, order := range orders {
		if bytes.HasPrefix(content, []byte(mark)) {
			units := make([]uint16, len(content)/2)
			for i := range units {
				units[i] = order.Uint16(content[2*i:])
			}
			text = string(utf16.Decode(units))
		}
	}
	return strings.ReplaceAll(text, byteOrderMark, "")
}
