// Gives errors the texts that they have on Linux. Much code compares them, because gRPC passes on nothing else.

package syscall

// Those that differ from WebAssembly's in more than their first letter.
var simErrorTexts = [len(errorstr)]string{
	EADDRNOTAVAIL:   "cannot assign requested address",
	EAFNOSUPPORT:    "address family not supported by protocol",
	EAGAIN:          "resource temporarily unavailable",
	EALREADY:        "operation already in progress",
	EBADF:           "bad file descriptor",
	EBADMSG:         "bad message",
	ECANCELED:       "operation canceled",
	ECONNABORTED:    "software caused connection abort",
	EDEADLK:         "resource deadlock avoided",
	EDOM:            "numerical argument out of domain",
	EDQUOT:          "disk quota exceeded",
	EHOSTUNREACH:    "no route to host",
	EILSEQ:          "invalid or incomplete multibyte or wide character",
	EINPROGRESS:     "operation now in progress",
	EIO:             "input/output error",
	EISCONN:         "transport endpoint is already connected",
	ELOOP:           "too many levels of symbolic links",
	ENETDOWN:        "network is down",
	ENFILE:          "too many open files in system",
	ENOLCK:          "no locks available",
	ENOLINK:         "link has been severed",
	ENOMEM:          "cannot allocate memory",
	ENOSYS:          "function not implemented",
	ENOTCONN:        "transport endpoint is not connected",
	ENOTSUP:         "operation not supported",
	ENOTTY:          "inappropriate ioctl for device",
	EPROTONOSUPPORT: "protocol not supported",
	ERANGE:          "numerical result out of range",
	EXDEV:           "invalid cross-device link",
}

func simErrorText(number Errno) string {
	text := errorstr[number]
	if own := simErrorTexts[number]; own != "" || text == "" {
		return own
	}
	return string(rune(text[0]|' ')) + text[1:]
}
