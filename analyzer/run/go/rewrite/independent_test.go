package main

import "testing"

func TestTestsThatMayAffectEachOtherNeedOneProcess(t *testing.T) {
	for source, want := range map[string]bool{
		"func TestA(t *T) { n := 0; n++; _, t.x = 1, 2; t.Setenv(a, b) }": false,
		"var n int; func init() { n = 1 }; func TestA(n *T) { n = nil }":  false,
		"var n int; func BenchmarkA(b *B) { n = 1 }":                      false,
		"func ExampleA() { f() }":                                         false,
		"func ExampleA() {\n// Output: 1\n}":                              true,
		"func FuzzA(f *F) {}":                                             true,
		"func TestMain(m *M) {}":                                          true,
		"func helper(t *T) { t.Parallel() }":                              true,
		"var n int; func TestA(t *T) { n++ }":                             true,
		"func TestA(t *T) { (*elsewhere).m[1] = 2 }":                      true,
		"func TestA(t *T) { os.Chdir(a) }":                                true,
	} {
		if needsOneProcess([]byte("package p; "+source)) != want {
			t.Errorf("%q: expected %v", source, want)
		}
	}
}
