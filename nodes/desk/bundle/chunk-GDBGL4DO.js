function o(e){return e.cluster_version>=15}function n(e){return e.cluster_version>=15}function s(e){return e.cluster_version>=15}export{o as a,n as b,s as c};
