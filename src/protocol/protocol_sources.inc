// The sources of the layer tenure_protocol, for CMake and for include/tenure/impl.
#include "command.cc"
#include "history.cc"
#include "refusals.cc"
#include "conditions/kinds.cc"
#include "conditions/texts.cc"
#include "conditions/texts_volunteers.cc"
