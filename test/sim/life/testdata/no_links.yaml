links: []
