// The sources of the layer tenure_backup, for CMake and for include/tenure/impl.
#include "backup_file.cc"
#include "output_file.cc"
#include "restore_backup.cc"
#include "take_backup.cc"
