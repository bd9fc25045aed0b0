package exclusions

import "time"

// budget limits the time of all questions to 1/timeShare of the scheduler's time. It saves up for at most one retryPeriod.
type budget struct {
	// paidAt is when the time that was spent will have been earned.
	paidAt time.Time
}

// allows reports whether the filters may run. Renewals leave half of the budget to pods that have no answer.
func (b *budget) allows(now time.Time, renewal bool) bool {
	credit := retryPeriod
	if renewal {
		credit /= 2
	}
	return b.paidAt.Before(now.Add(credit))
}

func (b *budget) spend(began, ended time.Time) {
	if b.paidAt.Before(began) {
		b.paidAt = began
	}
	b.paidAt = b.paidAt.Add(timeShare * ended.Sub(began))
}
