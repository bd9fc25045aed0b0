package mathutil

import (
	"cmp"
)

// LinearProgram is a linear program: it maximizes the value of variables within limits.
type LinearProgram struct {
	// Table has a row for each limit. Its columns are what one unit of each variable takes of the limit, and at last the
	// limit itself, which is not negative. The last row is the objective.
	Table [][]float64
	// AtRow and atColumn are the variables of the rows and columns, including the slack variable of each limit.
	AtRow, atColumn []int
}

// NewLinearProgram returns a program whose table is all zeros. The caller fills in the limits.
func NewLinearProgram(limits, variables int) *LinearProgram {
	l := &LinearProgram{Table: make([][]float64, limits+1), AtRow: make([]int, limits), atColumn: make([]int, variables)}
	cells := make([]float64, (limits+1)*(variables+1))
	for i := range l.Table {
		l.Table[i] = cells[:variables+1]
		cells = cells[variables+1:]
	}
	for j := range l.atColumn {
		l.atColumn[j] = j
	}
	for i := range l.AtRow {
		l.AtRow[i] = variables + i
	}
	return l
}

// minPivot is the smallest pivot element. Smaller ones are rounding errors.
const minPivot = 1e-7

// maxPivots ends the search if rounding errors keep it from converging. The result is then a value that can be reached, but
// maybe not the highest.
const maxPivots = 20_000

// dantzigPivots is how many pivots are selected by Dantzig's rule, which is fast but may cycle. The others are selected by Bland's rule.
const dantzigPivots = 50

// Maximize returns the highest total value of the variables. It starts from the previous solution, so it is fast if the
// values have changed little.
func (l *LinearProgram) Maximize(values []float64) float64 {
	limits := len(l.AtRow)
	variables := len(l.atColumn)
	objective := l.Table[limits]
	for j, v := range l.atColumn {
		objective[j] = 0
		if v < variables {
			objective[j] = -values[v]
		}
	}
	objective[variables] = 0
	for i, v := range l.AtRow {
		if v < variables && values[v] != 0 {
			for j, part := range l.Table[i] {
				objective[j] += values[v] * part
			}
		}
	}
	for pivots := range maxPivots {
		row := -1
		column := -1
		for j, v := range objective[:variables] {
			if v >= -minPivot {
				continue
			}
			switch {
			case column < 0:
				column = j
			case pivots < dantzigPivots && v < objective[column]: // Dantzig's rule
				column = j
			case pivots >= dantzigPivots && l.atColumn[j] < l.atColumn[column]: // Bland's rule
				column = j
			}
		}
		if column < 0 {
			break
		}
		least := 0.0
		for i := range limits {
			if part := l.Table[i][column]; part > minPivot {
				most := l.Table[i][variables] / part
				if row < 0 || cmp.Or(CompareCosts(most, least), cmp.Compare(l.AtRow[i], l.AtRow[row])) < 0 {
					row = i
					least = most
				}
			}
		}
		if row < 0 {
			break
		}
		l.pivot(row, column)
	}
	return objective[variables]
}

// pivot swaps the variables of a row and a column.
func (l *LinearProgram) pivot(row, column int) {
	l.AtRow[row], l.atColumn[column] = l.atColumn[column], l.AtRow[row]
	scale := 1 / l.Table[row][column]
	l.Table[row][column] = 1
	for j := range l.Table[row] {
		l.Table[row][j] *= scale
	}
	for i, other := range l.Table {
		factor := other[column]
		if i == row || factor == 0 {
			continue
		}
		other[column] = 0
		for j, v := range l.Table[row] {
			other[j] -= factor * v
		}
	}
}
