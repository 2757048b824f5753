# The program knows its commands. Where it offers nothing, fish offers files.
function __syncline_offers
    set -l current (commandline -ct)
    syncline __complete (commandline -opc)[2..] "$current"
end
complete -c syncline -n '__syncline_offers | string length -q' -f -a '(__syncline_offers)'
