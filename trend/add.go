package trend

import "slices"

// Add adds the graphs of another broker, which were drawn for the same time. Lags and rates are summed, and the higher RPO counts. A
// value is unknown if one of the brokers that had the object did not know it.
func (g *Graphs) Add(other Graphs) {
	for _, s := range other.Series {
		i := slices.IndexFunc(g.Series, func(own Series) bool { return own.Object == s.Object })
		if i < 0 {
			i = len(g.Series)
			g.Series = append(g.Series, Series{s.Object, unknown(len(s.Points)), make([]bool, len(s.Points))})
		}
		sum := &g.Series[i]
		for n := range min(len(sum.Points), len(s.Points), len(s.Seen)) {
			switch {
			case !s.Seen[n]:
			case sum.Seen[n]:
				sum.Points[n].add(s.Points[n])
			default:
				sum.Points[n], sum.Seen[n] = s.Points[n], true
			}
		}
	}
}

func (v *Values) add(more Values) {
	added := more.list()
	for i, sum := range v.list() {
		switch one := *added[i]; {
		case *sum == Unknown || one == Unknown:
			*sum = Unknown
		case sum == &v.RPO:
			*sum = max(*sum, one)
		default:
			*sum += one
		}
	}
}
