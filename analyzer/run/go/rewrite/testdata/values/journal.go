package values

import (
	"bytes"
	"encoding/gob"
)

// Journal restores its fields in another order than it saves them.
type Journal struct {
	page, volume int
}

func (j *Journal) Save() []byte {
	var saved bytes.Buffer
	encoder := gob.NewEncoder(&saved)
	encoder.Encode(j.page) // story: TestSwapped
	encoder.Encode(j.volume)
	return saved.Bytes()
}

func (j *Journal) Load(saved []byte) {
	decoder := gob.NewDecoder(bytes.NewReader(saved))
	var page, volume int
	decoder.Decode(&volume)
	decoder.Decode(&page)
	j.page = page
	j.volume = volume
}
