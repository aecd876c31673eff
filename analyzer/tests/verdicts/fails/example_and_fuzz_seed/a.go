package a

func first() int {
	for key := range map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true} {
		return key
	}
	return 0
}
