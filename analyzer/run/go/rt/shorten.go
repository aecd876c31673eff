// Shortens long texts in a way that keeps different ones different, because rules compare them.

package rt

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// notRead ends a value of which a part is missing, and has no digest. A rule does not compare such a value.
	notRead = "[... not read]"

	digestMarkSize = len("[... #0123456789abcdef]")
	// maxDigested bounds the time for one text.
	maxDigested = 16 << 20
)

// shortened returns a private copy of at most limit bytes. A longer text loses its end, and gets a digest of the whole.
func shortened(text string, limit int) string {
	if len(text) <= limit {
		return privateCopy(text)
	}
	if len(text) > maxDigested {
		return incomplete(text, limit)
	}
	digest := strconv.FormatUint(hashString(text), 16)
	return startOf(text, limit-digestMarkSize) + "[... #" + strings.Repeat("0", 16-len(digest)) + digest + "]"
}

// incomplete returns at most limit bytes that start like text, and end with notRead.
func incomplete(text string, limit int) string { return startOf(text, limit-len(notRead)) + notRead }

func isIncomplete(value interface{}) bool {
	text, _ := value.(string)
	return strings.HasSuffix(text, notRead)
}

// startOf returns a private copy of at most size bytes. It splits no character.
func startOf(text string, size int) string {
	if len(text) <= size {
		return privateCopy(text)
	}
	end := size
	for end > size-utf8.UTFMax && end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return privateCopy(text[:end])
}
