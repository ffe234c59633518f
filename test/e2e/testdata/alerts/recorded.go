package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// printFiring prints the severity and name of each alert that fires over scrapes. Their file has the values by series, for each step.
// The word "lasts" or "ends" says whether the alert is still there after half an hour in the last state.
func printFiring(engine *promql.Engine, groups *rulefmt.RuleGroups, file, interval string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var scrapes []map[string]float64
	if err := json.Unmarshal(text, &scrapes); err != nil {
		return err
	}
	sets, err := seriesOf(scrapes)
	if err != nil {
		return err
	}
	if step, err = time.ParseDuration(interval); err != nil {
		return err
	}
	steps = len(scrapes) + int(30*time.Minute/step) // the last state lasts, so that its alerts have the time to fire
	for _, group := range groups.Groups {
		for _, rule := range group.Rules {
			fired, err := fires(engine, rule, sets)
			if err != nil {
				return fmt.Errorf("%s: %w", rule.Alert, err)
			}
			if !fired {
				continue
			}
			lasts, err := holdsAtTheEnd(engine, rule, sets)
			if err != nil {
				return fmt.Errorf("%s: %w", rule.Alert, err)
			}
			fmt.Println(rule.Labels["severity"], rule.Alert, map[bool]string{true: "lasts", false: "ends"}[lasts])
		}
	}
	return nil
}

func holdsAtTheEnd(engine *promql.Engine, rule rulefmt.Rule, sets []series) (bool, error) {
	ctx := context.Background()
	query, err := engine.NewInstantQuery(ctx, held{sets, start}, nil, rule.Expr, start.Add(time.Duration(steps-1)*step))
	if err != nil {
		return false, err
	}
	defer query.Close()
	elements, err := query.Exec(ctx).Vector()
	return len(elements) > 0, err
}

func seriesOf(scrapes []map[string]float64) (sets []series, _ error) {
	all := map[string]bool{}
	for _, scrape := range scrapes {
		for text := range scrape {
			all[text] = true
		}
	}
	for text := range all {
		set, err := parser.NewParser(parser.Options{}).ParseMetric(text)
		if err != nil {
			return nil, err
		}
		s := series{name: set.Get("__name__")}
		set.Range(func(l labels.Label) {
			if l.Name != "__name__" {
				s.labels = append(s.labels, l.Name, l.Value)
			}
		})
		for _, scrape := range scrapes {
			value, is := scrape[text]
			if !is {
				value = gone
			}
			s.values = append(s.values, value)
		}
		sets = append(sets, s)
	}
	return sets, nil
}
