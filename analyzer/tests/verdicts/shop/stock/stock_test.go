package stock

import "testing"

func TestStock(t *testing.T) {}
