package a

import "testing"

func TestDraw(t *testing.T) { (&Row{board: &Board{}}).Draw() }

func TestPlace(t *testing.T) {
	t.Run("first", func(t *testing.T) { new(Board).Place(&Row{}) })
}

func TestOpen(t *testing.T) { new(Board).Send(Open()) }

func TestClose(t *testing.T) {
	conn := Open()
	t.Run("once", func(t *testing.T) { conn.Close() })
}
