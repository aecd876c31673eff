package simulate

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestAnchorIsFollowedWithinItsPackage(t *testing.T) {
	src := t.TempDir()
	for _, name := range []string{"p/moved.go", "p/other.go", "p/moved_test.go", "q/moved.go"} {
		os.MkdirAll(filepath.Join(src, filepath.Dir(name)), 0o700)
		os.WriteFile(filepath.Join(src, name), []byte("anchor"), 0o600)
	}
	files, err := apply(src, []edit{replace("p/gone.go", "anchor", "$0 1"), replace("p/other.go", "anchor", "$0 2")})
	want := map[string][]byte{filepath.Join(src, "p/moved.go"): []byte("anchor 1"), filepath.Join(src, "p/other.go"): []byte("anchor 2")}
	if err != nil || !reflect.DeepEqual(files, want) {
		t.Errorf("%q, %v", files, err)
	}
	if _, err := apply(src, []edit{replace("p/other.go", "absent", "")}); err == nil {
		t.Error("an anchor that is nowhere was accepted")
	}
}
