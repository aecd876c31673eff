// A package and its external tests each have a test of this name. Only the second one to run is flaky.
package a

import "testing"

func Test(t *testing.T) {}
