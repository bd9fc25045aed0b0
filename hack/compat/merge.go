package main

import (
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/packages"
)

// exportMark is an upper-case letter. It makes a name such as queue.Open exported, and is removed from messages.
const exportMark = "Ξ"

// merge copies the API of a module into one package, in which each name begins with the path of its own package.
//
// apidiff compares types of other packages only by name. For separate packages, it would report a type that has moved behind an alias, and
// miss a change of an internal type that users reach through an exported one.
func merge(all map[string]*packages.Package) *types.Package {
	m := &merger{pkg: types.NewPackage(modulePath, "drover"), all: all, copies: map[*types.TypeName]*types.Named{}}
	for path, p := range all {
		if !importable(path, p) {
			continue
		}
		for _, name := range p.Types.Scope().Names() {
			if object := p.Types.Scope().Lookup(name); object.Exported() {
				m.declare(exportMark+path+"."+name, object)
			}
		}
	}
	return m.pkg
}

type merger struct {
	pkg    *types.Package
	all    map[string]*packages.Package
	copies map[*types.TypeName]*types.Named
}

func (m *merger) declare(name string, object types.Object) {
	t := object.Type()
	if generic, ok := t.(interface{ TypeParams() *types.TypeParamList }); ok && generic.TypeParams().Len() > 0 {
		var constraints []types.Type
		for p := range generic.TypeParams().TypeParams() {
			constraints = append(constraints, p.Constraint())
		}
		m.pkg.Scope().Insert(types.NewVar(token.NoPos, m.pkg, name+"[type parameters]", m.tuple(constraints)))
		if named, ok := types.Unalias(t).(*types.Named); ok {
			t = named.Origin() // a generic alias stands for the generic type
		}
	}
	t = m.copy(t)
	switch o := object.(type) {
	case *types.Const:
		object = types.NewConst(token.NoPos, m.pkg, name, t, o.Val())
	case *types.Var:
		object = types.NewVar(token.NoPos, m.pkg, name, t)
	case *types.Func:
		object = types.NewFunc(token.NoPos, m.pkg, name, t.(*types.Signature))
	case *types.TypeName:
		object = types.NewTypeName(token.NoPos, m.pkg, name, t)
		if !o.IsAlias() {
			object = t.(*types.Named).Obj()
		}
	}
	m.pkg.Scope().Insert(object)
}

// copy returns t with the module's types replaced by their copies.
func (m *merger) copy(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return types.NewPointer(m.copy(t.Elem()))
	case *types.Slice:
		return types.NewSlice(m.copy(t.Elem()))
	case *types.Array:
		return types.NewArray(m.copy(t.Elem()), t.Len())
	case *types.Map:
		return types.NewMap(m.copy(t.Key()), m.copy(t.Elem()))
	case *types.Chan:
		return types.NewChan(t.Dir(), m.copy(t.Elem()))
	case *types.Signature:
		return m.signature(t, nil)
	case *types.Struct:
		return m.structure(t)
	case *types.Interface:
		return m.methods(t, nil)
	case *types.Named:
		if t.TypeArgs().Len() > 0 {
			return m.instance(t)
		}
		return m.named(t)
	default:
		return t
	}
}

func (m *merger) named(t *types.Named) *types.Named {
	object := t.Obj()
	if m.owner(object) != m.pkg {
		return t
	}
	if known := m.copies[object]; known != nil {
		return known
	}
	path, _ := inModule(object.Pkg().Path())
	name := path + "." + object.Name()
	// apidiff lets a type without the mark move to another name.
	if object.Exported() && importable(path, m.all[path]) {
		name = exportMark + name
	}
	named := types.NewNamed(types.NewTypeName(token.NoPos, m.pkg, name, nil), nil, nil)
	m.copies[object] = named
	if i, ok := t.Underlying().(*types.Interface); ok {
		named.SetUnderlying(m.methods(i, named))
	} else {
		named.SetUnderlying(m.copy(t.Underlying()))
	}
	for method := range t.Methods() {
		var receiver types.Type = named
		if _, ok := types.Unalias(method.Signature().Recv().Type()).(*types.Pointer); ok {
			receiver = types.NewPointer(named)
		}
		named.AddMethod(types.NewFunc(token.NoPos, m.pkg, method.Name(), m.signature(method.Signature(), receiver)))
	}
	return named
}

// instance returns G[A, B] as the tuple (G, A, B), because apidiff ignores the type arguments of another package's generic type.
func (m *merger) instance(t *types.Named) types.Type {
	tuple := m.tuple(slices.AppendSeq([]types.Type{t.Origin()}, t.TypeArgs().Types()))
	if types.Comparable(t) {
		return types.NewPointer(tuple) // a struct with this field stays comparable
	}
	return tuple
}

func (m *merger) structure(t *types.Struct) *types.Struct {
	var fields []*types.Var
	var tags []string
	for i := range t.NumFields() {
		f := t.Field(i)
		fieldType := f.Type()
		// An embedded instance of a generic type is not copied: a tuple would have no methods.
		if named, ok := pointee(fieldType).(*types.Named); !f.Embedded() || !ok || named.TypeArgs().Len() == 0 {
			fieldType = m.copy(fieldType)
		}
		fields = append(fields, types.NewField(token.NoPos, m.owner(f), f.Name(), fieldType, f.Embedded()))
		tags = append(tags, t.Tag(i))
	}
	return types.NewStruct(fields, tags)
}

func (m *merger) methods(t *types.Interface, receiver types.Type) *types.Interface {
	var methods []*types.Func
	for method := range t.Methods() {
		owner := m.pkg
		if !method.Exported() {
			owner = m.owner(method)
		}
		methods = append(methods, types.NewFunc(token.NoPos, owner, method.Name(), m.signature(method.Signature(), receiver)))
	}
	return types.NewInterfaceType(methods, nil).Complete()
}

func (m *merger) signature(t *types.Signature, receiver types.Type) *types.Signature {
	var recv *types.Var
	if receiver != nil {
		recv = types.NewParam(token.NoPos, m.pkg, "", receiver)
	}
	typesOf := func(tuple *types.Tuple) (list []types.Type) {
		for v := range tuple.Variables() {
			list = append(list, v.Type())
		}
		return list
	}
	return types.NewSignatureType(recv, nil, nil, m.tuple(typesOf(t.Params())), m.tuple(typesOf(t.Results())), t.Variadic())
}

func (m *merger) tuple(list []types.Type) *types.Tuple {
	var vars []*types.Var
	for _, t := range list {
		vars = append(vars, types.NewParam(token.NoPos, m.pkg, "", m.copy(t)))
	}
	return types.NewTuple(vars...)
}

// owner returns the merged package for an object of the module, and its own package for any other.
func (m *merger) owner(object types.Object) *types.Package {
	if object.Pkg() != nil {
		if _, ok := inModule(object.Pkg().Path()); ok {
			return m.pkg
		}
	}
	return object.Pkg()
}

// pointee returns the type that t points to, or t if it is no pointer.
func pointee(t types.Type) types.Type {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	return types.Unalias(t)
}
