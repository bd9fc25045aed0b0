// Package mathutil has the planner's mathematics, and knows nothing about pods or nodes:
//
//   - Arithmetic and ordering, in which costs compare equal in spite of rounding errors, and counts do not overflow.
//   - LinearProgram, which solves small linear programs with the simplex method.
//   - RandomSequence, which gives numbers that look random. The planner has no source of randomness, so that plans repeat.
package mathutil
