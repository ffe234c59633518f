package life

import "testing"

// plots leave little to chance, so that a planted fault does not need a lucky seed.
var plots = map[string]func(*pairStory){
	"drills": func(s *pairStory) {
		s.grantOwn()
		s.toggle("boss READ TOPIC *")
		s.recover()
		s.switchTo(s.standby)
		s.toggle("boss READ TOPIC *")
		s.recover()
		s.switchTo(s.standby)
	},
	"purges": func(s *pairStory) {
		for _, purge := range []func(){s.purgeNotes, s.shortenRetention} {
			s.createNotes()
			s.recover()
			purge()
			s.switchTo(s.standby)
			s.recover()
		}
	},
	"outage": func(s *pairStory) {
		s.toggle("boss READ TOPIC *")
		s.recover()
		s.disaster()
		s.toggle("boss READ TOPIC *")
		s.revive(s.standby)
	},
	"relapse": func(s *pairStory) {
		s.disaster()
		s.revive(s.standby)
		s.live(12)
		s.loseOne(s.active, 20)
	},
	"intruder": (*pairStory).intrude,
	"unwatched": func(s *pairStory) {
		s.do("stop")
		s.intrude()
		s.createLinkAnew()
	},
	"backup": func(s *pairStory) { s.restoreAfter(2) },
	"predecessor": func(s *pairStory) {
		predecessor := s.keepHawser()
		s.createLinkAnew()
		s.meet(predecessor)
	},
}

func TestPlotsOfAPair(t *testing.T) {
	t.Parallel()
	for name, plot := range plots {
		t.Run(name, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				s := beginPair(w, nil)
				defer s.stop()
				s.undergo(episode{name, plot})
			})
		})
	}
}
