package shop

type Reply struct {
	Status string
	Left   int
}

type Shop struct {
	stock  int
	orders chan chan Reply
}

func Open(stock int) *Shop {
	s := &Shop{stock: stock, orders: make(chan chan Reply)}
	go func() {
		for reply := range s.orders {
			reply <- s.sell()
		}
	}()
	return s
}

func (s *Shop) sell() Reply {
	if s.stock > 1 {
		s.stock--
		return Reply{Status: "sold", Left: s.stock}
	}
	return Reply{Left: s.stock}
}

func (s *Shop) Buy() bool {
	reply := make(chan Reply)
	s.orders <- reply
	answer := <-reply
	return answer.Status == "sold"
}
