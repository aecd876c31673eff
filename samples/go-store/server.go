// The protocol of Attiya, Bar-Noy and Dolev: each operation first asks a majority for its versions, and then writes to one.

package main

import "errors"

type server struct {
	own     *table
	cluster []string
}

func (s *server) handle(m message) (entry, error) {
	switch m.verb {
	case "load":
		return s.own.load(m.key), nil
	case "save":
		s.own.save(m)
		return m.entry, nil
	case "get":
		return s.get(m.key)
	case "put":
		return s.put(m.key, m.value)
	}
	return entry{}, errors.New("unknown request")
}

func (s *server) get(key string) (entry, error) {
	newest, err := s.askMajority(message{verb: "load", key: key})
	if err != nil && bug == "local-read" {
		return s.own.load(key), nil
	} else if err != nil {
		return entry{}, err
	}
	// A later read must not return an older value, even if the write has not reached a majority yet.
	return s.askMajority(message{"save", key, newest})
}

func (s *server) put(key, value string) (entry, error) {
	newest, err := s.askMajority(message{verb: "load", key: key})
	if err != nil {
		return entry{}, err
	}
	return s.askMajority(message{"save", key, entry{newest.version + 1, value}})
}

// askMajority returns the newest of the first replies that make a majority.
func (s *server) askMajority(m message) (newest entry, _ error) {
	type reply struct {
		entry
		err error
	}
	replies, missing := make(chan reply, len(s.cluster)), len(s.cluster)/2+1
	for _, address := range s.cluster {
		go func() {
			e, err := call(address, m, peerTimeout)
			replies <- reply{e, err}
		}()
	}
	for range s.cluster {
		r := <-replies
		if r.err != nil {
			continue
		}
		if r.replaces(newest) {
			newest = r.entry
		}
		if missing--; missing == 0 {
			return newest, nil
		}
	}
	return entry{}, errors.New("no majority has replied")
}
