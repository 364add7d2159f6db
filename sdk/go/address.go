package streambus

import (
	"cmp"
	"net"
	"net/url"
	"strconv"
	"strings"
)

const defaultPort = "10400"

type address struct {
	hostPort      string
	tls, loopback bool
}

func parseAddresses(list string) ([]address, error) {
	var addresses []address
	for text := range strings.SplitSeq(list, ",") {
		parsed, ok := parseAddress(strings.TrimSpace(text))
		if !ok {
			return nil, usageError("Use HOST:PORT or https://HOST:PORT with the gRPC port, such as localhost:10400.",
				"%q is not a valid address", text)
		}
		addresses = append(addresses, parsed)
	}
	return addresses, nil
}

func parseAddress(text string) (address, bool) {
	if net.ParseIP(text) != nil {
		text = net.JoinHostPort(text, defaultPort)
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RequestURI() != "/" {
		return address{}, false
	}
	host, port := u.Hostname(), cmp.Or(u.Port(), defaultPort)
	number, err := strconv.ParseUint(port, 10, 16)
	return address{
		hostPort: net.JoinHostPort(host, port),
		tls:      u.Scheme == "https",
		loopback: strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback(),
	}, err == nil && number > 0 && host != ""
}
