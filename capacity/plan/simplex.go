package plan

import "cmp"

// program is a linear program: it maximizes the value of variables within limits.
type program struct {
	// table has a row for each limit. Its columns are what one unit of each variable takes of the limit, and at last the
	// limit itself, which is not negative. The last row is the objective.
	table [][]float64
	// atRow and atColumn are the variables of the rows and columns, including the slack variable of each limit.
	atRow, atColumn []int
}

func newProgram(limits, variables int) *program {
	l := &program{table: make([][]float64, limits+1), atRow: make([]int, limits), atColumn: make([]int, variables)}
	cells := make([]float64, (limits+1)*(variables+1))
	for i := range l.table {
		l.table[i], cells = cells[:variables+1], cells[variables+1:]
	}
	for j := range l.atColumn {
		l.atColumn[j] = j
	}
	for i := range l.atRow {
		l.atRow[i] = variables + i
	}
	return l
}

// minPivot: smaller factors are rounding errors.
const minPivot = 1e-7

// maxPivots ends the search if rounding errors keep it from converging. The result is then a value that can be reached, but
// maybe not the highest.
const maxPivots = 20_000

// dantzigPivots is how many pivots are selected by Dantzig's rule, which is fast but may cycle. The others are selected by Bland's rule.
const dantzigPivots = 50

// maximize returns the highest total value of the variables. It starts from the previous solution, so it is fast if the
// values have changed little.
func (l *program) maximize(values []float64) float64 {
	limits, variables := len(l.atRow), len(l.atColumn)
	objective := l.table[limits]
	for j, v := range l.atColumn {
		if objective[j] = 0; v < variables {
			objective[j] = -values[v]
		}
	}
	objective[variables] = 0
	for i, v := range l.atRow {
		if v < variables && values[v] != 0 {
			for j, part := range l.table[i] {
				objective[j] += values[v] * part
			}
		}
	}
	for pivots := range maxPivots {
		row, column := -1, -1
		for j, v := range objective[:variables] {
			if v >= -minPivot {
				continue
			}
			if column < 0 || pivots < dantzigPivots && v < objective[column] || pivots >= dantzigPivots && l.atColumn[j] < l.atColumn[column] {
				column = j
			}
		}
		if column < 0 {
			break
		}
		least := 0.0
		for i := range limits {
			if part := l.table[i][column]; part > minPivot {
				most := l.table[i][variables] / part
				if row < 0 || cmp.Or(compareCosts(most, least), cmp.Compare(l.atRow[i], l.atRow[row])) < 0 {
					row, least = i, most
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
func (l *program) pivot(row, column int) {
	l.atRow[row], l.atColumn[column] = l.atColumn[column], l.atRow[row]
	scale := 1 / l.table[row][column]
	l.table[row][column] = 1
	for j := range l.table[row] {
		l.table[row][j] *= scale
	}
	for i, other := range l.table {
		factor := other[column]
		if i == row || factor == 0 {
			continue
		}
		other[column] = 0
		for j, v := range l.table[row] {
			other[j] -= factor * v
		}
	}
}
