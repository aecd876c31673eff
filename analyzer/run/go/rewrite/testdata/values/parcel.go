package values

const (
	packed = iota
	shipped
)

const noTries, maxTries = 0, 1

// DPrintf is switched off.
func DPrintf(format string, a ...interface{}) {}

type address struct{ street string }

type parcel struct {
	stage, tries int
	to           interface{}
	items        map[string][]int
}

// deliver has so many exits that one more defer changes how they are compiled.
func (p *parcel) deliver() bool {
	defer DPrintf("leaving with %v", p)
	defer func() { p.tries++ }()
	defer func() { p.stage = shipped }()
	if p.items == nil {
		return false
	}
	if p.tries == noTries {
		return true
	}
	if p.stage == shipped && p.tries == maxTries && p.to != nil {
		return false
	}
	if p.stage == packed {
		return false
	}
	return true
}
