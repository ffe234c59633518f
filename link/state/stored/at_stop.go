package stored

import "github.com/hawserio/hawser/meta"

// AtStop returns the state in which a STOPPED topic stopped, or nil if that was not recorded.
func AtStop(img *meta.Image, m *meta.Mirror) *meta.TopicAtStop {
	if m == nil || m.LastStop == nil || img.Links[m.Link] == nil {
		return nil
	}
	h := img.Histories[meta.HistoryID(m.Topic, img.Links[m.Link].RemoteClusterID)]
	if h == nil || h.Stop == nil || h.Stop.AtMs != m.LastStop.AtMs {
		return nil
	}
	return h.Stop
}

// GoneBack returns the groups that continue a STOPPED topic where its source had lost records (rule H3). A plan cannot know them all, because a
// loss can be found during the switch. The caller must not change the list.
func GoneBack(img *meta.Image, m *meta.Mirror) []string {
	if stop := AtStop(img, m); stop != nil {
		return stop.Back
	}
	return nil
}
