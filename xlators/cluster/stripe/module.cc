// The module's entry point.
#include "xlators/cluster/stripe/stripe.h"

using ashlar::stripe::Stripe;
ASHLAR_XLATOR(Stripe, "cluster/stripe")
