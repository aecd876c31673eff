package a

import "log/slog"

// Vote always breaks the first rule. It then breaks the second one too, if the values differ.
func Vote(first, second int) {
	for range 2 {
		slog.Info("hello")
	}
	for _, value := range []int{first, second} {
		slog.Info("decided", "value", value)
	}
}
