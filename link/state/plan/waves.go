package plan

import ()

// Applications move to the target of a push one by one, while other topics are still copied. This file keeps what has moved undisturbed.
