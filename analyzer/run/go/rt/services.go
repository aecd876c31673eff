//go:build simulation

// Assigns a server's background goroutines, such as one that sends heartbeats, to that server's peer (see servers.go).
// They belong to the object that handles the server's requests. They are usually started before the server listens, so
// they are assigned when the first request arrives.

package rt

import "reflect"

// service is an object whose methods handle requests.
type service struct {
	scope    *Scope // Shared by its goroutines, and changed in place.
	listener *Scope
	isShared bool // Several listeners use it, so it belongs to none.
}

var services objectTable[service]

// serviceAt returns nil for what has no address of its own.
func serviceAt(g *G, receiver interface{}) *service {
	v := reflect.ValueOf(receiver)
	if v.Kind() != reflect.Pointer || v.IsNil() || v.Type().Elem().Size() == 0 {
		return nil
	}
	rec.Lock()
	defer rec.Unlock()
	o, isNew := services.find(v.UnsafePointer())
	if isNew || o.state.scope.Test != g.Scope.Test {
		o.state = service{scope: NewScope(g.Scope.Test, nil, nil, 0)}
	}
	return &o.state
}

// Serves starts a method that handles requests.
func Serves(receiver interface{}) {
	g := Current()
	if !g.Scope.isListener {
		return
	}
	switch s := serviceAt(g, receiver); {
	case s == nil || s.isShared:
	case s.listener == nil:
		s.listener, *s.scope = g.Scope, *g.Scope
	case s.listener.Peer != g.Scope.Peer:
		s.isShared, *s.scope = true, *NewScope(g.Scope.Test, nil, nil, 0)
	}
}

// ServiceVisit is a go statement that starts a goroutine of a service.
type ServiceVisit struct {
	g     *G
	outer *Scope // nil if the scope is unchanged.
}

// EnterService precedes the statement. A goroutine that has a peer already passes on its own.
func EnterService(receiver interface{}) ServiceVisit {
	v := ServiceVisit{g: Current()}
	if v.g.Scope.Peer == nil && v.g.Scope.Lab == nil && v.g.daemon == nil && !isLab {
		if s := serviceAt(v.g, receiver); s != nil {
			v.outer, v.g.Scope = v.g.Scope, s.scope
		}
	}
	return v
}

// Leave follows the statement.
func (v ServiceVisit) Leave() {
	if v.outer != nil {
		v.g.Scope = v.outer
	}
}
