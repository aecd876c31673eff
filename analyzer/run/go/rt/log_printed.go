// Records what the program prints with package fmt to its standard output or error, as one event for each line.

package rt

import (
	"fmt"
	"io"
	"os"
	"strings"
)

// printedTopic marks a line that the program has only printed. Its text can have a time or an address, so the analyzer
// does not compare it between runs.
const printedTopic = "printed"

// Printer stands in for package fmt in one call that prints. It formats once, as the program would.
type Printer struct{ site *Site }

func (s *Site) Printer() Printer { return Printer{s} }

func (p Printer) Print(args ...interface{}) (int, error)   { return p.Fprint(os.Stdout, args...) }
func (p Printer) Println(args ...interface{}) (int, error) { return p.Fprintln(os.Stdout, args...) }
func (p Printer) Printf(format string, args ...interface{}) (int, error) {
	return p.Fprintf(os.Stdout, format, args...)
}

func (p Printer) Fprint(w io.Writer, args ...interface{}) (int, error) {
	return fmt.Fprint(printWriter{p.site, w}, args...)
}

func (p Printer) Fprintln(w io.Writer, args ...interface{}) (int, error) {
	return fmt.Fprintln(printWriter{p.site, w}, args...)
}

func (p Printer) Fprintf(w io.Writer, format string, args ...interface{}) (int, error) {
	return fmt.Fprintf(printWriter{p.site, w}, format, args...)
}

type printWriter struct {
	site *Site
	out  io.Writer
}

func (w printWriter) Write(text []byte) (int, error) {
	// Any other writer may be a buffer in which a debug function builds its line.
	if _, isFile := w.out.(*os.File); isFile {
		Current().notePrint(w.site, string(text))
	}
	return w.out.Write(text)
}

func (g *G) notePrint(site *Site, text string) {
	switch {
	case site == InDebug, g.debug != nil:
		notePrinted(text)
	case g.line != nil: // A handler of log/slog prints a line that has its event.
	case hasNodes: // recordOutput gets all that a node prints.
	default:
		g.recordCompleteLines(site, text)
	}
}

// recordCompleteLines keeps the end of the text for the goroutine's next print, because a loop often builds one line.
func (g *G) recordCompleteLines(site *Site, text string) {
	line, rest, isComplete := strings.Cut(g.unfinishedPrint+text, "\n")
	for ; isComplete; line, rest, isComplete = strings.Cut(rest, "\n") {
		if strings.TrimSpace(line) != "" {
			g.recordText(site, "info", printedTopic, withoutColors(line))
		}
	}
	// A row of progress dots may never end.
	if len(line) > maxText {
		g.recordText(site, "info", printedTopic, withoutColors(line))
		line = ""
	}
	g.unfinishedPrint = line
}
