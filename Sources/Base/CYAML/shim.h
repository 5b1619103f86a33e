// libyaml: the syntax of the configuration file.
#include <yaml.h>
