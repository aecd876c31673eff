// Package labrpc delivers each call synchronously.
package labrpc

import (
	"bytes"
	"encoding/gob"
	"reflect"
	"strings"
)

type Network struct{}

func MakeNetwork() *Network                               { return &Network{} }
func (n *Network) AddServer(name interface{}, s *Service) {}
func (n *Network) MakeEnd(name interface{}) *ClientEnd    { return &ClientEnd{endname: name} }
func (n *Network) Connect(end, server interface{})        {}
func (n *Network) DeleteServer(name interface{})          {}

type ClientEnd struct {
	To      *Service
	endname interface{}
}

type request struct {
	args  []byte
	reply interface{}
}

func (e *ClientEnd) Call(method string, args, reply interface{}) bool {
	if e.To == nil {
		return false
	}
	var buffer bytes.Buffer
	gob.NewEncoder(&buffer).Encode(args)
	req, done := request{buffer.Bytes(), reply}, make(chan bool)
	go func() {
		e.To.dispatch(strings.TrimPrefix(method, "Raft."), req)
		done <- true
	}()
	return <-done
}

type Service struct{ receiver reflect.Value }

func MakeService(receiver interface{}) *Service { return &Service{reflect.ValueOf(receiver)} }

func (s *Service) dispatch(name string, req request) {
	method, _ := s.receiver.Type().MethodByName(name)
	args := reflect.New(method.Type.In(1))
	gob.NewDecoder(bytes.NewReader(req.args)).DecodeValue(args)
	method.Func.Call([]reflect.Value{s.receiver, args.Elem(), reflect.ValueOf(req.reply)})
}
